<broker brokerName="localhost" xmlns="http://activemq.apache.org/schema/core">
  <destinationInterceptors>
    <virtualDestinationInterceptor>
      <virtualDestinations>
        <virtualTopic name="V.>"/>
        <compositeQueue name="IN">
          <forwardTo><queue physicalName="OUT1"/><topic physicalName="OUT2"/></forwardTo>
        </compositeQueue>
        <compositeTopic name="T.*" forwardOnly="false">
          <forwardTo>
            <filteredDestination selector="x = 1" queue="OUT3"/>
            <filteredDestination topic="OUT4"/>
          </forwardTo>
        </compositeTopic>
      </virtualDestinations>
    </virtualDestinationInterceptor>
  </destinationInterceptors>
</broker>
