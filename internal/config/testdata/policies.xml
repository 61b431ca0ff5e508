<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="a" brokerId="ID:a" useVirtualTopics="false" schedulerSupport="true">
    <destinations><queue physicalName="q"/><topic physicalName="t"/></destinations>
    <destinationPolicy><policyMap>
      <policyEntries>
        <policyEntry queue="q.&gt;" memoryLimit="64 mb" producerFlowControl="false" sendFailIfNoSpace="true" messageGroupMapFactoryType="bucket?bucketCount=8">
          <deadLetterStrategy>
            <individualDeadLetterStrategy queuePrefix="DLQ." processNonPersistent="true"/>
          </deadLetterStrategy>
          <slowConsumerStrategy><abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000"/></slowConsumerStrategy>
          <networkBridgeFilterFactory>
            <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" replayDelay="3000" rateLimit="10" selectorAware="true"/>
          </networkBridgeFilterFactory>
          <pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy>
        </policyEntry>
        <policyEntry queue="q.&gt;" queuePrefetch="5"/>
        <policyEntry topic="&gt;" topicPrefetch="7">
          <dispatchPolicy><priorityNetworkDispatchPolicy/></dispatchPolicy>
          <subscriptionRecoveryPolicy><retainedMessageSubscriptionRecoveryPolicy><wrapped>
            <fixedCountSubscriptionRecoveryPolicy maximumSize="3"/></wrapped></retainedMessageSubscriptionRecoveryPolicy></subscriptionRecoveryPolicy>
          <messageEvictionStrategy><uniquePropertyMessageEvictionStrategy propertyName="k"/></messageEvictionStrategy>
          <pendingMessageLimitStrategy><prefetchRatePendingMessageLimitStrategy multiplier="2.5"/></pendingMessageLimitStrategy>
          <messageInterceptorStrategy><chainMessageInterceptorStrategy><messageStrategies>
            <headerMessageInterceptorStrategy forceDeliveryMode="true"/></messageStrategies></chainMessageInterceptorStrategy></messageInterceptorStrategy>
        </policyEntry>
        <policyEntry tempQueue="true"/>
      </policyEntries>
      <defaultEntry><policyEntry gcInactiveDestinations="true" inactiveTimoutBeforeGC="5"/></defaultEntry>
    </policyMap></destinationPolicy>
    <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
      <virtualTopic name="VT.&gt;" prefix="C.*." selectorAware="true"/>
      <compositeQueue name="in" forwardOnly="false"><forwardTo>
        <queue physicalName="a"/>
        <filteredDestination topic="b" selector="x = 1"/>
      </forwardTo></compositeQueue>
    </virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>
  </broker>
</beans>
